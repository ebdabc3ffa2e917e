import { Secret } from '@lockstep/contract/secret';
import { expect, test } from 'vitest';
import { chooseWorkerCount } from './worker-count.ts';

const large = { cpus: 16, memoryBytes: 64 * 2 ** 30, platform: 'linux' } as const;

test.each([
  [0.5, 64, 0, 'cpus'],
  [2, 64, 0, 'cpus'],
  [3.9, 64, 0, 'cpus'],
  [4, 64, 2, 'cpus'],
  [5.5, 64, 3, 'cpus'],
  [6, 64, 4, 'default-maximum'],
  [128, 512, 4, 'default-maximum'],
  [16, 0.5, 0, 'memory'],
  [16, 2.2, 0, 'memory'],
  [16, 2.25, 1, 'memory'],
  [4, 2.5, 2, 'cpus'],
  [16, 2.9, 3, 'memory'],
  [16, 3, 4, 'default-maximum'],
])('with %d CPUs and %d GiB, a node starts %i workers (%s)', (cpus, memoryGiB, workers, reason) => {
  const machine = { ...large, cpus, memoryBytes: memoryGiB * 2 ** 30 };
  expect(chooseWorkerCount({ isDev: false }, machine)).toEqual({ workers, reason });
});

test.each([
  [{ requestWorkers: 0 }, {}, 0, 'configured'],
  [{ requestWorkers: 12 }, { cpus: 1, memoryBytes: 2 ** 29 }, 12, 'configured'],
  [{ isDev: true }, {}, 0, 'dev'],
  [{ isDev: true, requestWorkers: 2 }, {}, 2, 'configured'],
  [{}, { platform: 'darwin' as const }, 0, 'platform'],
  [{ requestWorkers: 2, onlyTokens: [Secret.fromText('token')] }, {}, 0, 'restricted'],
])('with the settings %j and the machine %j, a node starts %i workers (%s)', (config, machine, workers, reason) => {
  expect(chooseWorkerCount({ isDev: false, ...config }, { ...large, ...machine })).toEqual({ workers, reason });
});
