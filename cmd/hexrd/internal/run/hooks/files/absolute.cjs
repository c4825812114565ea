// axios 1.15 and older send their proxy a plain request for an https:// URL, which the front refuses.
'use strict';

const http = /** @type {any} */ (require('http'));

/**
 * Turns such a request back into the one that the client would make without a proxy, so that its agent and its mocks apply.
 * @param {string} credentials of this run's proxy
 */
function patchHTTP(credentials) {
  const request = http.request;
  http.request = function (/** @type {any[]} */ ...args) {
    const [options, onResponse] = args;
    const { 'Proxy-Authorization': sent, ...headers } = options?.headers ?? {};
    if (sent !== `Basic ${credentials}` || !String(options.path).startsWith('https://')) return Reflect.apply(request, this, args);

    const { path, method, auth, family, lookup, signal, timeout, agents } = options;
    return require('https').request(path, { method, headers, auth, family, lookup, signal, timeout, agent: agents?.https }, onResponse);
  };
}

module.exports = { patchHTTP };
