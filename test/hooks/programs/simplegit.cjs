// Usage: simplegit.cjs STYLE URL. Lists a repository's branches with simple-git, which removes or refuses GIT_ variables.
const { simpleGit } = require('simple-git');

const [style, url] = process.argv.slice(2);
const styles = {
  plain: () => simpleGit(),
  spread: () => simpleGit().env({ ...process.env }),
  filtered: () => simpleGit().env(Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')))),
  allowed: () => simpleGit({ allowEnvironment: ['GIT_SSL_CAINFO', 'GIT_CONFIG_PARAMETERS'] }),
};
styles[style]().listRemote([url]).then(console.log);
