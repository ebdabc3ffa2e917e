import { runTask } from './run-task.ts';
import { systemTests } from './tasks.ts';

// The AWS SDK would otherwise query the instance metadata service when it finds no credentials.
process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
runTask('test:system', systemTests);
