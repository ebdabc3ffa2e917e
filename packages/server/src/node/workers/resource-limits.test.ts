import { expect, test } from 'vitest';
import { readCgroupLimits } from './resource-limits.ts';

const none = Number.POSITIVE_INFINITY;
const v1 = '5:cpuset:/other\n4:cpu,cpuacct:/docker/a\n3:memory:/docker/a\n1:name=systemd:/docker/a\n0::/docker/a';

test.each<[string, string, { readonly [path: string]: string }, number, number]>([
  ['no cgroups', '', {}, none, none],
  ['v2 without limits', '0::/', { 'cpu.max': 'max 100000', 'memory.max': 'max', 'memory.high': 'max' }, none, none],
  ['a v2 container', '0::/', { 'cpu.max': '250000 100000', 'memory.max': '2048' }, 2.5, 2048],
  ['memory.high', '0::/a', { 'a/memory.max': '2048', 'a/memory.high': '1024' }, none, 1024],
  [
    'a limited v2 ancestor',
    '0::/a.slice/b.service',
    {
      'a.slice/cpu.max': '100000 50000',
      'a.slice/memory.max': '512',
      'a.slice/b.service/cpu.max': '800000 100000',
      'a.slice/b.service/memory.max': 'max',
    },
    2,
    512,
  ],
  ['a limited v2 sibling', '0::/a', { 'b/cpu.max': '100000 100000' }, none, none],
  ['v1 without a quota', v1, { 'cpu/cpu.cfs_quota_us': '-1', 'cpu/cpu.cfs_period_us': '100000' }, none, none],
  [
    'a v1 container that sees its cgroup as the root',
    v1,
    { 'cpu/cpu.cfs_quota_us': '400000', 'cpu/cpu.cfs_period_us': '100000', 'memory/memory.limit_in_bytes': '4096' },
    4,
    4096,
  ],
  [
    'a limited v1 ancestor',
    v1,
    {
      'cpu/docker/cpu.cfs_quota_us': '50000',
      'cpu/docker/cpu.cfs_period_us': '100000',
      'memory/docker/memory.limit_in_bytes': '512',
      'memory/docker/a/memory.limit_in_bytes': '9223372036854771712',
    },
    0.5,
    512,
  ],
])('reads the limits of %s', (_name, membership, files, cpus, memoryBytes) => {
  const read = (path: string): string => {
    const text = path === '/proc/self/cgroup' ? membership : files[path.replace('/sys/fs/cgroup/', '')];
    return text === undefined ? '' : `${text}\n`;
  };
  expect(readCgroupLimits(read)).toEqual({ cpus, memoryBytes });
});
