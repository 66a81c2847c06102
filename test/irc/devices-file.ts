/** Creates an in-memory `DevicesFile`. */
export function createDevicesFile(text = '') {
	const file = {
		text,
		read: () => file.text,
		write(text: string) {
			file.text = text;
		},
		append(text: string) {
			file.text += text;
		},
	};
	return file;
}
