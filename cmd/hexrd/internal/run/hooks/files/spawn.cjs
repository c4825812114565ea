// Passes the hook on to child processes, in a form that each of them can load.
'use strict';

/**
 * Gives the hook its own flag again. Next.js 15 joins the paths of two --require flags, such as ours and that of Yarn's Plug'n'Play.
 * --import would avoid that, but Node 16 lacks it, and with it Node finds no main script in Yarn's archives without Yarn's ESM loader.
 * @param {string} nodeOptions
 */
function splitJoinedRequire(nodeOptions) {
  const hook = `${process.env.HEXR_HOOKS_DIR}/hexrd-hook.cjs`;
  return nodeOptions.replace(/--require="[^"]*"/, (joined) => {
    const other = joined.replace(` ${hook}"`, '"').replace(`"${hook} `, '"');
    return other === joined ? joined : `--require "${hook}" ${other}`; // in another order or spelling, Next.js would next drop one
  });
}

/**
 * Corrects the NODE_OPTIONS with which child processes, such as npm's scripts, would exit. A restricted one may not read the hook.
 * hooks.go has the same flags.
 * @param {(command: string[], pairs: string[]) => void} completeChild may first add to a child's environment
 */
function patchSpawn(completeChild) {
  const restricted = /(^|[\s="'])--(permission|experimental-permission|experimental-policy)($|[\s="'])/;
  const thisHook = /--(require|import)[ =]("[^"]*\/hexrd-hook\.cjs"|\S*\/hexrd-hook\.cjs) ?/;
  const needsCommonJS = /ts-node|\byarn\b|\bnode( .*)? (-r|--require)[ =]/; // --import bypasses their loaders
  const loader = /--import=data:\S*\/hexrd-hook\.cjs/;
  const { prototype } = /** @type {any} */ (require('child_process').ChildProcess);
  const spawn = prototype.spawn;
  prototype.spawn = function (/** @type {{args?: string[], envPairs?: string[]}} */ options) {
    const { args = [], envPairs = [] } = options || {};
    completeChild(args, envPairs);
    const at = envPairs.findIndex((pair) => pair.startsWith('NODE_OPTIONS='));
    if (at >= 0) {
      envPairs[at] = splitJoinedRequire(envPairs[at]);
      const lines = [args.join(' '), `node ${envPairs[at]}`]; // the variable adds to Node's command line
      if (lines.some((line) => needsCommonJS.test(line))) envPairs[at] = envPairs[at].replace(loader, `--require "${__dirname}/hexrd-hook.cjs"`);
      if (lines.some((line) => restricted.test(line))) envPairs[at] = envPairs[at].replace(thisHook, '');
    }
    return spawn.call(this, options);
  };
}

module.exports = { patchSpawn };
