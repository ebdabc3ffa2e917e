// `npm run docs` installs the site's dependencies, builds the site into dist/site, and serves it on loopback.
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const site = import.meta.dirname;
const { values } = parseArgs({ options: { port: { type: 'string', default: '4173' }, help: { type: 'boolean' } } });
if (values.help) {
  process.stdout.write('usage: npm run docs -- [--port N]\nBuild the documentation site, and serve it on 127.0.0.1.\n');
  process.exit(0);
}

installDependencies();
const [{ build }, { preview }] = await Promise.all([import('vitepress'), import('vite')]);
const outDir = join(site, '../dist/site');
await build(site, { outDir });
const server = await preview({
  root: site,
  appType: 'mpa',
  build: { outDir },
  preview: { host: '127.0.0.1', port: Number(values.port) },
});
process.stdout.write(`The documentation is at ${server.resolvedUrls?.local[0]} until you press Ctrl-C.\n`);

function installDependencies() {
  const lock = join(site, 'package-lock.json');
  const installed = join(site, 'node_modules/.lockstep-setup');
  if (existsSync(installed) && readFileSync(installed).equals(readFileSync(lock))) return;
  const args = ['ci', '--include=dev', '--prefer-offline', '--no-audit', '--no-fund'];
  if (spawnSync('npm', args, { cwd: site, stdio: 'inherit' }).status !== 0) {
    process.stderr.write(
      "lockstep: npm could not install the site's dependencies; check that it reaches its registry\n",
    );
    process.exit(1);
  }
  copyFileSync(lock, installed);
}
