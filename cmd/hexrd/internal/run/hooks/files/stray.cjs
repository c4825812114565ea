// Finds requests that carry a placeholder to a host that no key is bound to, such as a gateway.
// The hook reads the request's head before TLS encrypts it. hexrd_hook/stray.py does the same for Python.
'use strict';

const METHOD = /^(GET |POST|PUT |PATC|DELE|HEAD)/;
const MAX_HEAD = 16 << 10;
const MAX_REPORTS = 64;

const reported = new Set();

/**
 * Calls report once for each HOST:PORT and placeholder.
 * @param {(service: string, placeholder: string) => void} report
 */
function watchRequests(report) {
  const methods = /** @type {any} */ (require('tls').TLSSocket.prototype);
  const watch = (/** @type {string} */ name, /** @type {(first: any) => unknown[]} */ chunksOf) => {
    const own = Object.prototype.hasOwnProperty.call(methods, name) && methods[name];
    methods[name] = function (/** @type {any[]} */ ...args) {
      try {
        for (const data of chunksOf(args[0])) {
          if (METHOD.test(startOf(data, 4))) inspect(startOf(data, MAX_HEAD).split('\r\n\r\n', 1)[0], report);
        }
      } catch (_) {
        // a report is only advice
      }
      return Reflect.apply(own || Object.getPrototypeOf(methods)[name], this, args); // a tracer may replace the inherited one later
    };
  };
  // A patch of write would not last, since connect gives each socket the original.
  watch('_write', (data) => [data]);
  watch('_writev', (entries) => entries.map((/** @type {{chunk: unknown}} */ entry) => entry.chunk));
}

/**
 * @param {unknown} data
 * @param {number} length
 */
function startOf(data, length) {
  if (typeof data === 'string') return data.slice(0, length);
  return Buffer.isBuffer(data) ? data.toString('latin1', 0, length) : '';
}

/**
 * @param {string} head
 * @param {(service: string, placeholder: string) => void} report
 */
function inspect(head, report) {
  const host = /^host: *([\w.-]+)(:\d+)?$/im.exec(head);
  if (!host) return;
  const service = host[1].toLowerCase() + (host[2] || ':443');
  const basic = /^authorization: *basic +(\S+)/im.exec(head);
  const text = `${head} ${basic ? Buffer.from(basic[1], 'base64').toString('latin1') : ''}`.replace(/%7e/gi, '~');
  for (const placeholder of text.match(/hexr~[\w.~-]+/g) || []) {
    const pair = `${service} ${placeholder}`;
    if (!reported.has(pair) && reported.size < MAX_REPORTS) {
      reported.add(pair);
      report(service, placeholder);
    }
  }
}

module.exports = { watchRequests };
