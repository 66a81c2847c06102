/** Creates an in-memory `DevicesFile`. */
export function createDevicesFile(text = '') {
	const file = {
		path: 'irc-6667.json',
		text,
		read: () => file.text || undefined,
		keepAside: () => 'irc-6667.damaged.json',
		write(text: string) {
			file.text = text;
		},
		append(text: string) {
			file.text += text;
		},
	};
	return file;
}
