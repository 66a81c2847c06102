/**
 * Replaces the package `debug` in the executable. With DEBUG=*, socket.io would log every packet through it.
 */
const debug = () => () => {};
module.exports = Object.assign(debug, {debug});
