import { once } from 'node:events';
import { connect } from 'node:http2';
import { onTestFinished } from 'vitest';
import type { TestNode } from './cluster/test-node.ts';

/** Returns the status and the problems, such as `474 audit-failing`. */
export async function readHealth(node: TestNode): Promise<string> {
  const { status, body } = await node.call('GET', 'sys/health?standbyok=true', { token: '' });
  return [status, body['problems']].flat().join(' ');
}

/** Connects to the node's gRPC port, and returns a function that reports whether GOAWAY has arrived. */
export async function watchGoaway(node: TestNode): Promise<() => boolean> {
  const session = connect(`http://${node.grpc}`);
  onTestFinished(() => session.destroy());
  let isReceived = false;
  session.on('goaway', () => (isReceived = true));
  await once(session, 'remoteSettings');
  return () => isReceived;
}
