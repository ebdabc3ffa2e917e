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
import { disruptivePaths } from '../route-probes/probes.ts';
import { listRoutes } from '../route-probes/routes.ts';

const usage = `usage: npm run test:system -- route-stalls [--route REGEXP]

  --route REGEXP  probe only the routes whose path matches
`;
/** Routes that stream, or that change the cluster itself. */
const skippedPaths = /^sys\/(?:monitor|events\/subscribe|storage|pprof)/;

const { values: options } = parseArgs({ options: { route: { type: 'string' }, help: { type: 'boolean' } } });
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
const counts = { passed: 0, failed: 0, singleMs: 0, batchMs: 0 };

for (const [fixture, group] of groupByFixture(routes)) {
  console.log(`${group.length} routes from ${group[0]?.template}`);
  server.use(fixture, []);
  for (const route of group)
    for (const method of route.methods) {
      const probe = { method, path: fillPath(route, fixture, 'old'), body: buildBody(route, fixture) };
      const measure = (send: Parameters<ProbedServer['attemptWith']>[2]): Promise<number> =>
        server.attemptWith(probe, policy, async (request) => readStallMs().then(() => send(request))).then(readStallMs);
      const singleMs = await measure(async ({ path, body, token }) => [
        (await server.send(method, path, body, token)).status,
      ]);
      const batchMs = await measure((request) => sendFullBatch(node, { ...request, method, timeoutSeconds: 1 }));
      const hasStalled = singleMs > stallCpuMsMax || batchMs > batchStallCpuMsMax;
      if (hasStalled) console.log(`FAIL ${method} ${route.template}: ${singleMs} ms singly, ${batchMs} ms in a batch`);
      counts[hasStalled ? 'failed' : 'passed']++;
      counts.singleMs = Math.max(counts.singleMs, singleMs);
      counts.batchMs = Math.max(counts.batchMs, batchMs);
    }
}
console.log(`longest stall: ${counts.singleMs} ms singly, ${counts.batchMs} ms in a batch`);
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 && counts.passed > 0 ? 0 : 1;
