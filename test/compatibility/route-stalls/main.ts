// npm run test:system -- route-stalls: checks how long each route holds the main thread, singly and in a full batch.
import { parseArgs } from 'node:util';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import {
  batchStallCpuMsMax,
  sendFullBatch,
  stallCpuMsMax,
  stallProbeArguments,
  watchStalls,
} from '../../faults/fuzz/stalls.ts';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { startFakeJwtIssuer } from '../differential/issuer.ts';
import { buildBody, engineMounts, fillPath, groupByFixture } from '../route-probes/fixtures.ts';
import { ProbedServer } from '../route-probes/probed-server.ts';
import { disruptivePaths, type Probe } from '../route-probes/probes.ts';
import { listRoutes } from '../route-probes/routes.ts';

const usage = `usage: npm run test:system -- route-stalls [--route REGEXP] [--verbose]

  --route REGEXP  probe only the routes whose path matches
  --verbose       print the statuses and times of each operation
`;
/** Routes that stream, or that change the cluster itself. */
const skippedPaths = /^sys\/(?:monitor|events\/subscribe|storage|pprof)/;

const { values: options } = parseArgs({
  options: { route: { type: 'string' }, verbose: { type: 'boolean' }, help: { type: 'boolean' } },
});
if (options.help === true) {
  process.stdout.write(usage);
  process.exit(0);
}

await using cluster = await TestCluster.start({ nodeArguments: stallProbeArguments });
await using opened = new AsyncDisposableStack();
const node = cluster.first;
const issuer = opened.adopt(await startFakeJwtIssuer(Date.now()), ({ close }) => close());
const agent = opened.adopt(new HttpClient(), (client) => client.destroy());
const csr = buildCsrPem({ key: await generateTestKeyPair({ type: 'ec', bits: 256 }), commonName: 'b' });
const variables = new Map([...issuer.variables, ['csr', csr]]);
const server = new ProbedServer({ address: node.http, rootToken: node.rootToken, agent }, variables, {
  hasAppliedIndex: false,
});
for (const { sysPath, type } of engineMounts) await server.send('POST', sysPath, { type });
const routes = listRoutes((await server.send('GET', 'sys/internal/specs/openapi')).body).filter(
  ({ template }) =>
    new RegExp(options.route ?? '').test(template) && !disruptivePaths.test(template) && !skippedPaths.test(template),
);
const readStallMs = watchStalls(node);
const policy = { name: 'everything', rules: { '*': { policy: 'sudo', capabilities: ['patch'] } } };
const counts = { passed: 0, failed: 0 };
const newTotals = () => ({ successCount: 0, stallMs: 0, slowest: 'none' });
const modes = [
  { name: 'singly', isBatch: false, stallMsMax: stallCpuMsMax, totals: newTotals() },
  { name: 'in a batch', isBatch: true, stallMsMax: batchStallCpuMsMax, totals: newTotals() },
];

for (const [fixture, group] of groupByFixture(routes)) {
  console.log(`${group.length} routes from ${group[0]?.template}`);
  // A request that times out can leave a lease. Nothing listens at the fixture's endpoint, so it would block the
  // unmount.
  const revocations = fixture.remove?.includes('sys/mounts/aws') === true ? ['POST sys/leases/revoke-force/aws'] : [];
  server.use({ ...fixture, remove: [...revocations, ...(fixture.remove ?? [])] }, []);
  for (const route of group)
    for (const method of route.methods)
      await checkOperation(`${method} ${route.template}`, {
        method,
        path: fillPath(route, fixture, 'old'),
        body: buildBody(route, fixture),
      });
}
console.log(`${routes.length} routes with ${routes.flatMap(({ methods }) => methods).length} operations`);
for (const { name, totals } of modes)
  console.log(`${name}: ${totals.successCount} succeeded; longest stall ${totals.stallMs} ms (${totals.slowest})`);
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 && counts.passed > 0 ? 0 : 1;

async function checkOperation(operation: string, probe: Omit<Probe, 'policies'>): Promise<void> {
  const { method } = probe;
  for (const { name, isBatch, stallMsMax, totals } of modes) {
    const startMs = performance.now();
    const statuses = await server.attemptWith(probe, policy, async (request) => {
      // Discard the stalls of restoring the fixture.
      await readStallMs();
      if (isBatch) return await sendFullBatch(node, { ...request, method, timeoutSeconds: 1 });
      return [(await server.send(method, request.path, request.body, request.token)).status];
    });
    const stallMs = await readStallMs();
    const hasStalled = stallMs > stallMsMax;
    counts[hasStalled ? 'failed' : 'passed']++;
    if (statuses.some((status) => status < 300)) totals.successCount++;
    if (stallMs > totals.stallMs) Object.assign(totals, { stallMs, slowest: operation });
    const result = `status ${[...new Set(statuses)].join()}; stall of ${stallMs} ms in ${Math.round(performance.now() - startMs)} ms`;
    if (hasStalled || options.verbose === true)
      console.log(`${hasStalled ? 'FAIL' : 'ok'} ${operation} ${name}: ${result}`);
  }
}
