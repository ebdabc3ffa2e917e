// The process of the scripted plugin: the handshake and the gRPC services.
import { X509Certificate } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import {
  Client,
  credentials,
  type sendUnaryData,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerUnaryCall,
  status,
} from '@grpc/grpc-js';
import { generateClientIdentity } from '../go-plugin/client-identity.ts';
import {
  type BrokeredService,
  brokerMethod,
  type GrpcMethod,
  healthCheckMethod,
  multiplexingSupportMethod,
  shutdownMethod,
} from '../go-plugin/messages.ts';
import * as backend from '../wire/backend-messages.ts';
import { getMethod } from '../wire/host-messages.ts';
import { type Context, handleRequest, reach } from './requests.fixture.ts';

const settings: { type: 'secret' | 'auth'; version: string; isMultiplexed: boolean; folder: string } = JSON.parse(
  process.argv[2] ?? '',
);
const identity = await generateClientIdentity();
const ca = Buffer.from(process.env['PLUGIN_CLIENT_CERT'] ?? '');
const key = Buffer.from(identity.key);
const chain = Buffer.from(identity.certificate);
const server = new Server({ 'grpc.max_receive_message_length': -1 });
const addresses = new Map<number, string>();
const broker = new EventEmitter();
const instances = new Map<string, Context>();

function serve<Q, R>({ path, request, reply }: GrpcMethod<Q, R>, handle: (request: Q, id: string) => Promise<R>): void {
  const run = (call: ServerUnaryCall<Q, R>, done: sendUnaryData<R>): void => {
    handle(call.request, String(call.metadata.get('multiplex_id'))).then(
      (value) => done(null, value),
      (error: unknown) => done({ code: status.UNKNOWN, details: String(error) }),
    );
  };
  server.register(path, run, reply.encode, request.decode, 'unary');
}

function findInstance(id: string): Context {
  const context = instances.get(id);
  if (context === undefined) throw new Error('no backend instance found');
  return context;
}

async function connect(brokerId: number): Promise<Context> {
  while (!addresses.has(brokerId)) await once(broker, 'announced');
  const client = new Client(`unix:${addresses.get(brokerId)}`, credentials.createSsl(ca, key, chain), {
    'grpc.ssl_target_name_override': 'localhost',
    'grpc.default_authority': 'localhost',
  });
  return {
    folder: settings.folder,
    call: ({ path, request, reply }, message) =>
      new Promise((resolve, reject) => {
        client.makeUnaryRequest(path, request.encode, reply.decode, message, (error, value) => {
          if (value === undefined || error !== null) reject(new Error(error?.details));
          else resolve(value);
        });
      }),
  };
}

const tryPoint = (point: string): Promise<string> => reach(settings.folder, point).then(() => '', String);

server.register(
  brokerMethod.path,
  (stream: ServerDuplexStream<BrokeredService, never>) => {
    stream.on('data', ({ id, address }: BrokeredService) => {
      addresses.set(id, address);
      broker.emit('announced');
    });
  },
  brokerMethod.reply.encode,
  brokerMethod.request.decode,
  'bidi',
);
serve(healthCheckMethod, async () => ({ status: 1 }));
serve(shutdownMethod, async () => ({}));
serve(multiplexingSupportMethod, async () => ({ isSupported: settings.isMultiplexed }));
serve(backend.typeMethod, async () => ({ type: backend.backendTypes[settings.type] }));
serve(backend.versionMethod, async () => ({ version: settings.version }));
serve(backend.specialPathsMethod, async () => ({ paths: { root: ['sudo'], unauthenticated: ['login/*'] } }));
serve(backend.setupMethod, async ({ brokerId }, id) => {
  instances.set(id, await connect(brokerId));
  return { error: await tryPoint('setup') };
});
serve(backend.initializeMethod, async () => {
  const text = await tryPoint('initialize');
  return { error: text === '' ? undefined : { type: 0, text, status: 0n } };
});
serve(backend.invalidateMethod, () => reach(settings.folder, 'invalidate').then(() => ({})));
serve(backend.cleanupMethod, () => reach(settings.folder, 'cleanup').then(() => ({})));
serve(backend.existenceCheckMethod, async ({ request }, id) => {
  const hasCheck = request?.path.startsWith('data/') === true;
  const exists = hasCheck && (await findInstance(id).call(getMethod, { key: request.path })).entry !== undefined;
  return { hasCheck, exists, error: undefined };
});
const rawReply = { encode: (bytes: Uint8Array) => Buffer.from(bytes), decode: (bytes: Uint8Array) => bytes };
serve({ ...backend.handleRequestMethod, reply: rawReply }, async ({ request }, id) => {
  if (request === undefined) throw new Error('no request');
  const reply = await handleRequest(findInstance(id), request);
  return reply instanceof Uint8Array ? reply : backend.handleRequestMethod.reply.encode(reply);
});

if (process.env['VAULT_BACKEND_PLUGIN'] === undefined) throw new Error('this is not a database plugin');
const socket = `${process.env['PLUGIN_UNIX_SOCKET_DIR']}/plugin1`;
const certificate = new X509Certificate(chain).raw.toString('base64');
server.bindAsync(
  `unix:${socket}`,
  ServerCredentials.createSsl(ca, [{ cert_chain: chain, private_key: key }], true),
  () => process.stdout.write(`1|5|unix|${socket}|grpc|${certificate}\n`),
);
