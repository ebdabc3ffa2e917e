import { once } from 'node:events';
import { createServer } from 'node:http';

interface ControlledNode {
  readonly process: { readonly start: () => void; readonly stop: () => Promise<void> };
}

/** An HTTP server that replaces `systemctl` in documentation tests: /start/NAME, /stop/NAME and /restart/NAME. */
export interface NodeControlServer {
  readonly address: string;
  readonly close: () => void;
}

/** Starts a server through which documentation commands start and stop test nodes. */
export async function startNodeControlServer(getNode: (name: string) => ControlledNode): Promise<NodeControlServer> {
  const act = async (verb: string | undefined, { process }: ControlledNode): Promise<void> => {
    if (verb !== 'start') await process.stop();
    if (verb !== 'stop') process.start();
  };
  const server = createServer((request, response) => {
    const [, verb, name = ''] = (request.url ?? '').split('/');
    void act(verb, getNode(name)).then(() => response.end());
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the server has no port');
  return { address: `http://127.0.0.1:${address.port}`, close: () => server.close() };
}
