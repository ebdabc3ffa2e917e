import { runTask } from './run-task.ts';
import { systemTests } from './tasks.ts';

runTask('test:system', systemTests);
