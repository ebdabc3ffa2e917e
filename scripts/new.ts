// `npm run generate -- engine NAME` creates and registers a working secrets engine, and `… auth NAME` an auth method.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  chooseFactVersion,
  getScaffoldFolder,
  isNameInUse,
  listRegistrationEdits,
  renderScaffoldFiles,
} from './new-engine.ts';
import { repositoryRoot } from './source-tree.ts';

const usage = 'usage: npm run generate -- engine|auth NAME      (one word in lower case, as in `secrets enable NAME`)';

function main([kind, name = '', ...others]: readonly string[]): number {
  if ((kind !== 'engine' && kind !== 'auth') || others.length > 0 || !/^[a-z][a-z0-9]{1,30}$/.test(name)) {
    console.error(usage);
    return 2;
  }
  if (isNameInUse(name)) {
    console.error(`the name "${name}" is in use; choose another`);
    return 1;
  }
  // Prepare every edit before the first write, so that a failure changes nothing.
  const edited = listRegistrationEdits(kind, name).map(({ path, before, text }) => {
    const content = readFileSync(join(repositoryRoot, path), 'utf8');
    if (!content.includes(before)) throw new Error(`${path} has no line ${before.trim()}; update new-engine.ts`);
    return [path, content.replace(before, () => text + before)] as const;
  });
  const files = new Map([...renderScaffoldFiles(kind, name), ...edited, chooseFactVersion().file]);
  for (const [path, text] of files) {
    mkdirSync(dirname(join(repositoryRoot, path)), { recursive: true });
    writeFileSync(join(repositoryRoot, path), text);
    console.log(`wrote ${path}`);
  }
  // An engine is a new package, which pnpm must link.
  if (kind === 'engine' && !runScript('setup.mjs', '--change-lock')) return 1;
  if (!runScript('fix.ts', ...[...files.keys()].filter((path) => path.endsWith('.ts')))) return 1;
  if (!['api-docs', 'standby-rules', 'recording'].every((task) => runScript('generate.ts', task))) return 1;
  console.log(`
Try it:
  npm test -- ${getScaffoldFolder(kind, name)}
  npm start                     then: scripts/lockstep ${kind === 'auth' ? 'auth' : 'secrets'} enable ${name}
After changing the sample's routes or facts, update the generated files as docs/design/add-an-engine.md describes.`);
  return 0;
}

function runScript(script: string, ...args: readonly string[]): boolean {
  const program = join(import.meta.dirname, script);
  return spawnSync(process.execPath, [program, ...args], { cwd: repositoryRoot, stdio: 'inherit' }).status === 0;
}

process.exitCode = main(process.argv.slice(2));
