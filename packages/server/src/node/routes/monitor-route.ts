import { setTimeout } from 'node:timers/promises';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, textField } from '@lockstep/contract/fields';
import { SubscriptionAuthorizer } from '../../features/api/events/subscription-authorizer.ts';
import { createNodeRouteFactory, type NodeRoute, type NodeCall, type NodeReply } from '../../request/node-route.ts';
import { logFormats, parseLogFormat } from '../../telemetry/log-format.ts';
import { LogMonitor } from '../../telemetry/log-monitor.ts';
import { logLevelField } from './log-routes.ts';
import { type NodeContext, requireNodeCanServeReads } from '../node-context.ts';

/** Maximum number of open `sys/monitor` log streams per node. Each stream formats every line and has its own queue. */
const logMonitorsMax = 16;
/** Interval at which the token of a `sys/monitor` client is checked again. */
const logMonitorTokenRecheckIntervalMs = 1_000;
/**
 * How long a `sys/monitor` log stream stays open while the node cannot reach a quorum to check the client's token. This
 * is long enough to deliver the `quorum-lost` log line, and limits the use of a revoked token on a partitioned node.
 */
const logMonitorQuorumLossTimeoutMs = 30_000;

const fields = {
  log_level: logLevelField({
    description: 'Lowest level to stream: trace, debug, info, warn or error',
    required: false,
  }),
  log_format: withCanonicalForm(
    textField({ description: 'Output format: standard or json', default: 'standard' }),
    (text) => parseLogFormat(text || 'standard') ?? text,
  ),
};

export const monitorRoute: NodeRoute<NodeContext> = createNodeRouteFactory<NodeContext>().harmless({
  operation: 'read',
  path: 'monitor',
  summary: "Stream this node's log",
  access: 'token',
  fields,
  handle: streamLog,
});

/** Streams this node's log for as long as the token may read it. */
function streamLog(
  node: NodeContext,
  values: FieldValues<typeof fields>,
  { request, authorizedAt }: NodeCall<'token'>,
): NodeReply {
  let confirmed = { clusterMs: authorizedAt, localMs: performance.now() };
  const format = parseLogFormat(values.log_format || 'standard');
  if (format === undefined) throw fieldError('log_format', `must be one of ${logFormats.join(', ')}`);
  if (request.transport !== 'http') throw new LockstepError('unsupported-operation', 'sys/monitor requires HTTP');
  if (node.monitors.size >= logMonitorsMax)
    throw new LockstepError('rate-limited', `this node has reached its limit of ${logMonitorsMax} monitors`);
  const authorizer = new SubscriptionAuthorizer(node.runtime, request);
  const authorize = (): void => {
    requireNodeCanServeReads(node);
    const elapsedMs = Math.floor(performance.now() - confirmed.localMs);
    if (elapsedMs > logMonitorQuorumLossTimeoutMs) throw new LockstepError('no-leader', 'no quorum confirms the token');
    authorizer.authorize(confirmed.clusterMs + elapsedMs);
  };
  const monitor = new LogMonitor(node.log, {
    node: node.config.node.name,
    level: values.log_level,
    format,
    wallMs: node.wallMs,
    authorize,
  });
  node.monitors.add(monitor);
  const close = (): void => {
    monitor.end('the connection was closed');
    node.monitors.delete(monitor);
  };
  request.signal.addEventListener('abort', close, { once: true });
  const supervise = async (): Promise<void> => {
    while (!monitor.hasEnded) {
      // Confirm with a quorum that the state is current, so that a revoked token is noticed. The log stream survives
      // failed confirmations for up to `logMonitorQuorumLossTimeoutMs`.
      const clusterMs = await node.runtime
        .confirmRead(performance.now() + logMonitorTokenRecheckIntervalMs)
        .catch(() => undefined);
      if (clusterMs !== undefined) confirmed = { clusterMs, localMs: performance.now() };
      monitor.check(performance.now());
      if (!monitor.hasEnded) await setTimeout(logMonitorTokenRecheckIntervalMs, undefined, { ref: false });
    }
  };
  void supervise().finally(close);
  return {
    kind: 'stream',
    requestId: request.requestId,
    contentType: format === 'json' ? 'application/x-ndjson' : 'text/plain; charset=utf-8',
    chunks: monitor.read(),
    close: async () => close(),
  };
}
