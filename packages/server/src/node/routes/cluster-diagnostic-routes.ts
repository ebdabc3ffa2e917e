import type { Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, textField } from '@lockstep/contract/fields';
import { listLimitedGroups } from '../../features/api/cleanup/backpressure.ts';
import { formatFailedNode } from '../../background/member-queries.ts';
import { createNodeRouteFactory, type NodeCall, type NodeRoute } from '../../request/node-route.ts';
import { rootScope } from '../../request/scope.ts';
import { type NodeContext, requireNodeCanServeReads } from '../node-context.ts';
import { formatClockSurvey } from '../../features/cluster/time/survey-clocks.ts';
import { timeFeature } from '../../features/cluster/time/feature.ts';

const route = createNodeRouteFactory<NodeContext>();

const nodeField = textField({ description: 'Name or id of the node', required: true, max: 128 });
const allNodesField = booleanField({ description: 'Also ask the other nodes', default: false });
/** The routes that need a token, and whose data a bundle contains. */
const bundledRoutes = [
  'audit',
  'config/state/sanitized',
  'host-info',
  'loggers',
  'metrics',
  'monitor',
  'monitor/recent',
  'seals',
];

/** The routes that read other nodes' local data through this node, for clients that reach only a load balancer. */
export const clusterDiagnosticRoutes: readonly NodeRoute<NodeContext>[] = [
  route.harmless({
    operation: 'read',
    path: 'diagnostics',
    restrictedBy: ['audit', 'seals'],
    summary: 'Read the health, certificates, load and last snapshot of all nodes',
    access: 'token',
    isPriority: true,
    fields: {},
    handle: (node, _fields, call) => readDiagnostics(node, call),
  }),
  route.harmless({
    operation: 'read',
    path: 'diagnostics/bundle/:node',
    restrictedBy: bundledRoutes,
    summary: "Read any node's status, metrics, configuration and latest log lines",
    access: 'sudo',
    fields: { node: nodeField },
    handle: (node, values, call) => readBundle(node, values.node, call),
  }),
  route.harmless({
    operation: 'read',
    path: 'login-failures',
    summary: 'Read the latest failed logins, with their reasons',
    access: 'sudo',
    namespaces: 'any',
    fields: { all_nodes: allNodesField },
    handle: (node, values, call) => readLoginFailures(node, values.all_nodes, call),
  }),
];

async function readDiagnostics(node: NodeContext, { request, authorizedAt }: NodeCall<'token'>): Promise<Reply> {
  requireNodeCanServeReads(node);
  const backpressure = await listLimitedGroups(node.runtime, authorizedAt);
  const { members, reports } = node.consensus.status();
  const [outcomes, survey] = await Promise.all([
    node.diagnostics.status(members, () => ({}), request.signal),
    node.features.use(timeFeature).surveyClocks(request.signal),
  ]);
  const nodes = outcomes
    .filter((outcome) => outcome.kind === 'status')
    .map(({ node: { node: id, name, apiAddress }, status, receivedAtMs }) => ({
      id: String(id),
      name,
      api_address: apiAddress,
      // A slow member delays the response. A client needs the age to compare the other nodes' clocks with its own.
      age_ms: Math.round(performance.now() - receivedAtMs),
      ...status,
    }));
  const failed = outcomes
    .filter((outcome) => outcome.kind === 'refused')
    .map((outcome) => ({
      ...formatFailedNode(outcome),
      api_address: outcome.node.apiAddress,
      // Even a sealed or outdated node reports its disk to its peers.
      disk: reports.get(outcome.node.node)?.disk ?? null,
    }));
  return { data: { nodes, failed_nodes: failed, backpressure, time: formatClockSurvey(survey) } };
}

async function readBundle(node: NodeContext, wanted: string, { request }: NodeCall): Promise<Reply> {
  const { members } = node.consensus.status();
  const member = members.find(({ node: id }) => String(id) === wanted) ?? members.find(({ name }) => name === wanted);
  const [outcome] = member === undefined ? [] : await node.diagnostics.bundle([member], () => ({}), request.signal);
  if (outcome === undefined) throw fieldError('node', 'must be the name or id of a member');
  // Do not return 503, which would tell clients and load balancers that this node is at fault.
  if (outcome.kind === 'refused')
    throw new LockstepError('failed-precondition', `${outcome.node.name}: ${outcome.message}`);
  return { data: outcome.responses };
}

/** The route needs `sudo`, because the reasons show which users and roles exist. */
async function readLoginFailures(node: NodeContext, asksAllNodes: boolean, { request }: NodeCall): Promise<Reply> {
  const { id: namespace, ancestors } = request.scope ?? rootScope;
  const { name } = node.config.node;
  if (!asksAllNodes) return { data: { node: name, failures: node.runtime.loginFailures.listRecent(namespace) } };
  const { members } = node.consensus.status();
  // Use the queue of the top-level namespace, so that a tenant gains no turns by creating child namespaces.
  const [, tenant = namespace] = ancestors;
  const outcomes = await node.diagnostics.loginFailures(members, () => ({ namespace }), request.signal, tenant);
  const failures = outcomes
    .filter((outcome) => outcome.kind === 'failures')
    .flatMap((outcome) => outcome.failures.map((failure) => ({ ...failure, node: outcome.node.name })))
    .sort((one, other) => Date.parse(one.time) - Date.parse(other.time));
  const failed = outcomes.filter((outcome) => outcome.kind === 'refused').map(formatFailedNode);
  return { data: { node: name, failures, failed_nodes: failed } };
}
