import { runTask } from './run-task.ts';
import { systemTests } from './tasks.ts';

// Keep the system test, and every Node.js process that it starts, on loopback.
const guard = new URL('./loopback-only.mjs', import.meta.url);
process.env['NODE_OPTIONS'] = `--import=${guard.href} ${process.env['NODE_OPTIONS'] ?? ''}`.trim();
runTask('test:system', systemTests);
