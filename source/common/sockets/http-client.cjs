/**
 * The client side of `node:http` and `node:https`. This file is CommonJS because an `import` evaluates every
 * export of `node:http`, and its `WebSocket` loads all of Node's `fetch`, which slows the start of each
 * command.
 */
const http = require('node:http');
const https = require('node:https');

exports.HttpAgent = http.Agent;
exports.HttpsAgent = https.Agent;
exports.request = http.request;
