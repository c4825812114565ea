import { createRequire } from 'node:module';

try {
  createRequire('/')(`${process.env.HEXR_HOOKS_DIR}/hexrd-hook.cjs`);
} catch {
  console.error("hexrd: this process cannot read hexrd's hook, so its hidden keys may not work: see docs/mcp.md");
}
