// The `program` of a test node that starts through `lockstep server`. That command has no `--stop-with-stdin`.
import { fileURLToPath } from 'node:url';

const flags = process.argv.slice(2).filter((flag) => flag !== '--stop-with-stdin');
const launcher = fileURLToPath(new URL('../../../../scripts/bundle/cli.cjs', import.meta.url));
process.argv = [process.execPath, launcher, 'server', ...flags];
await import(launcher);
