import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { CopySearchReport } from '@lockstep/reports/access-reports';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { describeMachine } from '@lockstep/test/support/machine';
import { grantPolicy } from '@lockstep/test/support/tenants.fixture';
import type { Benchmark } from '../benchmark.ts';
import { measureSteps } from './bench-access.ts';

const fieldsPerSecret = 10;
const writesInFlight = 50;
const rounds = 5;

export const copiesBenchmark: Benchmark = {
  usage: `  copies      time of the search for the copies of a secret's values, on one node (needs Linux)
    --secrets 10000   number of secrets in the folder, each with ${fieldsPerSecret} fields of 40 bytes
`,
  options: ['secrets'],
  run: async (args, report) => {
    const secrets = args.count('secrets', 10_000, 1_000_000);
    await using cluster = await TestCluster.start({ hasKv: true });
    const root = cluster.first.client;
    const source = generateFields();
    await root.write('secret/data/shop/source', { data: source });
    await root.write('secret/data/shop/copy', { data: source });
    for (let first = 2; first < secrets; first += writesInFlight) {
      const names = Array.from(
        { length: Math.min(writesInFlight, secrets - first) },
        (_, n) => `shop/app-${first + n}`,
      );
      await Promise.all(names.map((name) => root.write(`secret/data/${name}`, { data: generateFields() })));
    }
    const policy = ['secret/*', 'sys/access/path'].map((path) => `path "${path}" { capabilities = ["read", "list"] }`);
    const client = await grantPolicy(root, 'reader', policy.join('\n'));
    const run = async (): Promise<void> => {
      const route = 'sys/access/path?path=secret/shop/source&copies=current';
      const { total, gaps } = await client.read<CopySearchReport>(route, 'data.copies');
      assert.deepEqual({ total, gaps }, { total: fieldsPerSecret, gaps: [] });
    };
    const steps = Array.from({ length: rounds }, (_, n) => ({ name: `search ${n + 1}`, run }));
    return { bench: 'copies', secrets, machine: describeMachine(), ...(await measureSteps(cluster, steps, report)) };
  },
};

function generateFields(): { readonly [name: string]: string } {
  return Object.fromEntries(
    Array.from({ length: fieldsPerSecret }, (_, n) => [`FIELD_${n}`, randomBytes(20).toString('hex')]),
  );
}
