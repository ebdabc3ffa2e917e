import { runTask } from './run-task.ts';
import { generatorTasks } from './tasks.ts';

runTask('generate', generatorTasks);
