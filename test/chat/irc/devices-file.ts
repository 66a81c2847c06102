/** The file in which a gateway keeps what its devices have received, in memory. */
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
