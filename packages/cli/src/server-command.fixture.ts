// The `program` of a test node that starts through `lockstep server`. That command has no `--stop-with-stdin`.
import { fileURLToPath } from 'node:url';

const flags = process.argv.slice(2).filter((flag) => flag !== '--stop-with-stdin');
process.argv = [process.execPath, fileURLToPath(new URL('main.ts', import.meta.url)), 'server', ...flags];
await import('./main.ts');
