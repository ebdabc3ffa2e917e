// npm run test:system -- route-probes: checks that Lockstep changes nothing where OpenBao changes nothing.
import { parseArgs } from 'node:util';
import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import { type DifferentialTestServers, withServers } from '../differential/servers.ts';
import { exceptions } from './exceptions.ts';
import { type Fixture, engineMounts, fillPath, groupByFixture } from './fixtures.ts';
import { type Outcome, ProbedServer } from './probed-server.ts';
import { type Policy, type Probe, generateProbes } from './probes.ts';
import { revertedRouteFixes } from './reverted-fixes.ts';
import { type Route, listRoutes, toPathPattern } from './routes.ts';

const fixes = revertedRouteFixes.map(({ name }) => name);
const usage = `usage: npm run test:system -- route-probes [options]

Sends variants of every route's requests to Lockstep and to OpenBao (\`bao\` on the PATH), under narrow policies.
Fails if only Lockstep changes its state, or if it accepts a request that OpenBao's policies deny.

  --all           try every method on altered paths, more added segments and every field
  --route REGEXP  probe only the routes whose path matches
  --sabotage FIX  revert a fix and probe the mount routes, which must then fail:
                  ${fixes.join(', ')}
  --verbose       list the accepted differences, and the routes that no probe made change state
`;

/** Lower bounds of a complete run, about 10% below the actual counts. Fewer mean that a fixture no longer works. */
const coverageMin = { sharedRoutes: 380, changedRoutes: 155 };
/** Segments that some route accepts after or before a name. */
const commonSegments = ['tune', 'auth', 'config'];
/** Reads that stream, depend on the time, have side effects, or show more in Lockstep than in OpenBao. */
const unstableReads =
  /certs\/detailed|lookup(?:-self)?$|^totp\/code|callback|^sys\/(?:internal|monitor|events|storage)/;

const options = parseOptions();
const counts = { routes: 0, sharedRoutes: 0, changedRoutes: 0, probes: 0, changedProbes: 0, passed: 0, failed: 0 };
const sabotage = new URL(`../differential/sabotage.mjs?${options.sabotage}`, import.meta.url).href;
const nodeArguments = options.sabotage === undefined ? [] : ['--import', sabotage];
// Probes are sequential, so two pairs of servers divide the fixtures to use two cores.
const claimedFixtures = new Set<Fixture>();
const pairCount = options.route === undefined ? 2 : 1;
await Promise.all(Array.from({ length: pairCount }, async () => await withServers(nodeArguments, probeAllRoutes)));
console.log(`${counts.routes} routes, ${counts.sharedRoutes} also in OpenBao, ${counts.changedRoutes} changed state`);
console.log(`${counts.probes} probes, ${counts.changedProbes} changed state`);
if (
  options.route === undefined &&
  (counts.sharedRoutes < coverageMin.sharedRoutes || counts.changedRoutes < coverageMin.changedRoutes)
) {
  console.log(`FAIL coverage is below ${JSON.stringify(coverageMin)}`);
  counts.failed++;
}
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 && counts.passed > 0 ? 0 : 1;

interface Pair {
  readonly lockstep: ProbedServer;
  readonly openBao: ProbedServer;
  /** Paths of the public routes that only Lockstep has. The altered path of another route can be one of them. */
  readonly ownPublicPaths: readonly RegExp[];
}

function parseOptions(): { all?: boolean; route?: string; sabotage?: string; verbose?: boolean } {
  const flag = { type: 'boolean' } as const;
  const text = { type: 'string' } as const;
  try {
    const { values } = parseArgs({ options: { all: flag, route: text, sabotage: text, verbose: flag, help: flag } });
    if (values.sabotage !== undefined && !fixes.includes(values.sabotage))
      throw new Error(`unknown fix "${values.sabotage}"`);
    if (values.help !== true)
      return values.sabotage === undefined ? values : { route: '^sys/(auth|mounts)', ...values };
  } catch (error) {
    process.stderr.write(`route-probes: ${error instanceof Error ? error.message : ''}\n\n${usage}`);
    process.exit(2);
  }
  process.stdout.write(usage);
  process.exit(0);
}

async function probeAllRoutes(servers: DifferentialTestServers): Promise<void> {
  const csr = buildCsrPem({ key: await generateTestKeyPair({ type: 'ec', bits: 256 }), commonName: 'b' });
  const variables = new Map([...servers.issuer.variables, ['csr', csr]]);
  const lockstep = new ProbedServer(servers.lockstep, variables, { hasAppliedIndex: true });
  const openBao = new ProbedServer(servers.openBao, variables, { hasAppliedIndex: false });
  for (const server of [lockstep, openBao]) {
    await server.send('DELETE', 'sys/mounts/secret');
    for (const { sysPath, type } of engineMounts) await server.send('POST', sysPath, { type });
  }
  const routes = listRoutes((await lockstep.send('GET', 'sys/internal/specs/openapi')).body);
  const theirs = listRoutes((await openBao.send('GET', 'sys/internal/specs/openapi')).body);
  const ownRoutes = routes.filter((route) => {
    const pattern = toPathPattern(route);
    // A request for the log stream never ends.
    return route.template === 'sys/monitor' || !theirs.some(({ template }) => pattern.test(template));
  });
  const isShared = (route: Route): boolean => !ownRoutes.includes(route);
  // OpenBao denies every path that it lacks, including those that Lockstep serves without a token.
  const ownPublicPaths = ownRoutes.filter(({ isPublic }) => isPublic).map(toPathPattern);
  for (const [fixture, group] of groupByFixture(routes)) {
    if (claimedFixtures.has(fixture)) continue;
    claimedFixtures.add(fixture);
    const shared = group.filter(isShared);
    const reads = listReads(shared, fixture);
    lockstep.use(fixture, reads);
    // OpenBao cannot mount an engine that it lacks.
    openBao.use(shared.length > 0 ? fixture : { paths: fixture.paths }, reads);
    const literals = [...group, ...theirs.filter(({ template }) => fixture.paths.test(template))].flatMap(
      ({ template }) => template.match(/(?<=\}\/)[\w-]+|[\w-]+(?=\/\{)/g) ?? [],
    );
    const isExhaustive = options.all === true;
    const segments = [...new Set([...commonSegments, ...(isExhaustive ? literals : [])])];
    for (const route of group.filter(({ template }) => new RegExp(options.route ?? '').test(template))) {
      const probes = generateProbes(route, { fixture, isShared: isShared(route), segments, isExhaustive });
      await probeRoute({ lockstep, openBao, ownPublicPaths }, route, probes, isShared(route));
    }
  }
}

/** Returns the paths that show a fixture's state: every list, and every object that can be read and changed. */
function listReads(routes: readonly Route[], fixture: Fixture): readonly string[] {
  const paths = routes.flatMap((route) => {
    const { template, methods } = route;
    if (unstableReads.test(template)) return [];
    const old = fillPath(route, fixture, 'old');
    const created = fillPath(route, fixture, 'new');
    const isObject = methods.includes('GET') && (methods.includes('POST') || methods.includes('DELETE'));
    return [
      ...(methods.includes('LIST') ? [`${old}?list=true`] : []),
      ...(isObject && !template.includes('}/') ? [old, created] : []),
    ];
  });
  return [...new Set([...paths, ...(fixture.reads ?? [])])];
}

async function probeRoute(pair: Pair, route: Route, probes: readonly Probe[], isShared: boolean): Promise<void> {
  const changedBefore = pair.lockstep.changeCount;
  const failures: string[] = [];
  const checksDenials = ({ method, path }: Probe): boolean =>
    isShared || !(route.isPublic || (method === 'GET' && pair.ownPublicPaths.some((pattern) => pattern.test(path))));
  for (const probe of probes)
    for (const difference of await compare(pair, probe, checksDenials(probe))) {
      const exception = exceptions.find(({ pattern }) => pattern.test(difference));
      if (exception === undefined) failures.push(difference);
      else if (options.verbose === true) console.log(`accepted: ${difference}`);
    }
  const hasChanged = pair.lockstep.changeCount > changedBefore;
  counts.changedProbes += pair.lockstep.changeCount - changedBefore;
  counts.routes++;
  if (isShared) counts.sharedRoutes++;
  if (hasChanged) counts.changedRoutes++;
  else if (options.verbose === true && isShared && route.methods.includes('POST'))
    console.log(`unchanged: ${route.template}`);
  counts[failures.length === 0 ? 'passed' : 'failed']++;
  if (failures.length > 0) console.log([`FAIL ${route.template}`, ...failures].join('\n        '));
}

/** Sends a probe under each of its policies, and describes each difference in which Lockstep does more. */
async function compare({ lockstep, openBao }: Pair, probe: Probe, checksDenials: boolean): Promise<readonly string[]> {
  const [broadest, ...narrower] = probe.policies;
  const describe = (policy: Policy, ours: Outcome, theirs: Outcome): readonly string[] => {
    const extra = ours.changes.filter((change) => !theirs.changes.includes(change));
    const isDenied = checksDenials && theirs.response.status === 403 && ours.response.status < 300;
    if (extra.length === 0 && !isDenied) return [];
    const body = probe.method.startsWith('P') ? ` ${JSON.stringify(probe.body)}` : '';
    const error = [theirs.response.body['errors']]
      .flat()
      .filter((one) => typeof one === 'string')
      .join()
      .replaceAll(/\s+/g, ' ');
    return [
      `${probe.method} ${probe.path}${body} [${policy.name}]: Lockstep ${ours.response.status}, ` +
        `changed [${extra.join(', ')}]; OpenBao ${theirs.response.status} ${error}`.trim(),
    ];
  };
  counts.probes++;
  const first = await lockstep.observe(probe, broadest);
  // What the broadest policy does not let through, the narrower ones do not either.
  if (first.response.status >= 300 && first.changes.length === 0) return [];
  const reference =
    first.changes.length > 0
      ? await openBao.observe(probe, broadest)
      : { response: await openBao.attempt(probe, broadest), changes: [] };
  const differences = [...describe(broadest, first, reference)];
  for (const policy of narrower) {
    counts.probes++;
    const response = await openBao.attempt(probe, policy);
    // If OpenBao allows the request, it has the effect that was compared above.
    if (response.status === 403)
      differences.push(...describe(policy, await lockstep.observe(probe, policy), { response, changes: [] }));
  }
  return differences;
}
