import { runTask } from './run-task.ts';
import { generators } from './tasks.ts';

runTask('generate', generators);
