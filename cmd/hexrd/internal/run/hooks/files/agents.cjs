// Keeps Node's own proxy support from bypassing a program's mocks and address guards.
'use strict';

/**
 * With NODE_USE_ENV_PROXY, a global agent ignores the option `lookup`. This gives such requests an agent without a proxy, as
 * they have without hexrd. Those for bound hosts still reach the front, through tls.connect.
 * @param {any} client the module http or https
 * @param {() => boolean} mocked
 */
function restoreLookup(client, mocked) {
  const proxied = client.globalAgent;
  const direct = new client.Agent({ ...proxied.options, proxyEnv: undefined });
  direct.options = proxied.options; // programs add CAs there
  divertWhileMocked(proxied, 'addRequest', direct, mocked);
  const choose = (/** @type {any} */ arg) =>
    arg && arg.lookup && arg.agent !== false && !arg.createConnection && (arg.agent || client.globalAgent) === proxied
      ? { ...arg, agent: direct }
      : arg;
  for (const name of ['request', 'get']) {
    const send = client[name];
    client[name] = (/** @type {any[]} */ ...args) => send(...args.map(choose));
  }
}

/**
 * Keeps one of Node's own agents from using the proxy while a mock is active, which would miss or refuse its CONNECT.
 * @param {any} proxied
 * @param {string} method
 * @param {any} direct
 * @param {() => boolean} mocked
 */
function divertWhileMocked(proxied, method, direct, mocked) {
  proxied[method] = (/** @type {any[]} */ ...args) => {
    const inherited = Object.getPrototypeOf(proxied)[method]; // a mock replaces it
    return inherited.apply(mocked() ? direct : proxied, args);
  };
}

/** @param {() => boolean} mocked */
function divertFetch(mocked) {
  const agent = Reflect.get(globalThis, Symbol.for('undici.globalDispatcher.1'));
  if (agent && agent.constructor.name === 'EnvHttpProxyAgent') {
    divertWhileMocked(agent, 'dispatch', new agent.constructor({ noProxy: '*' }), mocked);
  }
}

/**
 * Warns when a mock meets the global agent of https, in a run where that agent must keep the proxy.
 * @param {() => boolean} mocked
 * @param {(when: string) => void} warnOfMissedRequests
 */
function warnOfMocks(mocked, warnOfMissedRequests) {
  const agent = /** @type {any} */ (require('https').globalAgent);
  if (!agent.options.proxyEnv) return;
  agent.addRequest = function (/** @type {any[]} */ ...args) {
    if (mocked()) warnOfMissedRequests('with --others deny, the sandbox or your own NODE_USE_ENV_PROXY');
    return Object.getPrototypeOf(agent).addRequest.apply(this, args);
  };
}

module.exports = { restoreLookup, divertFetch, warnOfMocks };
