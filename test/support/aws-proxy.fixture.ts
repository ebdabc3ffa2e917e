import { once } from 'node:events';
import { createServer, type IncomingMessage, request as sendRequest } from 'node:http';
import { text } from 'node:stream/consumers';
import { IAM } from '@aws-sdk/client-iam';
import { STS } from '@aws-sdk/client-sts';
import { startMoto } from '@lockstep/seal/aws-kms/moto.fixture';
import { reservePorts } from './cluster/ports.ts';
import type { JsonFields } from './cluster/test-node.ts';

export interface AwsResponse {
  readonly status: number;
  readonly body: string;
}

/**
 * Handles a call to AWS in place of the proxy. If it returns undefined, the connection is closed without a response.
 */
export type Interceptor = (
  call: { readonly [parameter: string]: string },
  forward: () => Promise<AwsResponse>,
) => Promise<AwsResponse | undefined>;

/** An account in a moto server that checks signatures and permissions, and a proxy in front of it. */
export interface AwsProxy {
  /** The proxy's URL. */
  readonly endpoint: string;
  /** Bypasses the proxy, with every permission. */
  readonly iam: IAM;
  /** The parameters of the calls through the proxy, including `Action`. A test may clear the list. */
  readonly calls: { readonly [parameter: string]: string }[];
  intercept: Interceptor | undefined;
  /** Creates a user with a key and a policy, by default for everything, and returns a body for `config/root`. */
  readonly createRootConfig: (name: string, actions?: readonly string[]) => Promise<JsonFields>;
  /** Returns the ARN to which the credentials of a response belong, or undefined if AWS refuses them. */
  readonly identify: (data: JsonFields) => Promise<string | undefined>;
  /** Lists the names of the users that start with `vault-`. */
  readonly listGeneratedUsers: () => Promise<readonly string[]>;
  readonly listKeyIds: (user: string) => Promise<readonly string[]>;
  readonly close: () => Promise<void>;
}

export const accountArn = 'arn:aws:iam::123456789012';

export const formatPolicy = (actions: readonly string[] = ['*']): string =>
  JSON.stringify({ Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action: actions, Resource: '*' }] });

export const buildAwsError = (status: number, code: string): AwsResponse => ({
  status,
  body: `<ErrorResponse><Error><Type>Sender</Type><Code>${code}</Code><Message>from the proxy</Message></Error></ErrorResponse>`,
});

/**
 * The account has the managed policy `read` and the group `team`. moto lets anyone assume a role that does not exist.
 */
export async function startAwsProxy(motoCommand: string): Promise<AwsProxy> {
  const moto = await startMoto(motoCommand);
  const settings = { endpoint: moto.endpoint, region: 'us-east-1' };
  const iam = await setUpAccount(settings);
  const { http: port } = await reservePorts();
  const endpoint = `http://127.0.0.1:${port}`;
  const server = createServer((request, response) => {
    void relay(proxy, request, moto.endpoint)
      .catch(() => undefined)
      .then((answer) =>
        answer === undefined ? response.destroy() : response.writeHead(answer.status).end(answer.body),
      );
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const proxy: AwsProxy = {
    endpoint,
    iam,
    calls: [],
    intercept: undefined,
    createRootConfig: async (name, actions) => {
      const { accessKeyId: access_key, secretAccessKey: secret_key } = await createUser(iam, name, actions);
      return { access_key, secret_key, iam_endpoint: endpoint, sts_endpoint: endpoint, sts_region: 'us-east-1' };
    },
    identify: async ({ access_key: id, secret_key: secret, session_token: token }) => {
      const session = typeof token === 'string' ? { sessionToken: token } : {};
      const credentials = { accessKeyId: String(id), secretAccessKey: String(secret), ...session };
      return (await new STS({ ...settings, credentials }).getCallerIdentity({}).catch(() => undefined))?.Arn;
    },
    listGeneratedUsers: async () =>
      ((await iam.listUsers({})).Users ?? []).flatMap(({ UserName = '' }) =>
        UserName.startsWith('vault-') ? UserName : [],
      ),
    listKeyIds: async (UserName) =>
      ((await iam.listAccessKeys({ UserName })).AccessKeyMetadata ?? []).map(({ AccessKeyId = '' }) => AccessKeyId),
    close: async () => {
      server.close().closeAllConnections();
      await moto.close();
    },
  };
  return proxy;
}

async function setUpAccount(settings: { readonly endpoint: string; readonly region: string }): Promise<IAM> {
  const unchecked = new IAM({ ...settings, credentials: { accessKeyId: 'made-up', secretAccessKey: 'made-up' } });
  const iam = new IAM({ ...settings, credentials: await createUser(unchecked, 'tester') });
  // From now on, moto authenticates every request.
  await fetch(`${settings.endpoint}/moto-api/reset-auth`, { method: 'POST', body: '0' });
  await iam.createPolicy({ PolicyName: 'read', PolicyDocument: formatPolicy(['s3:GetObject']) });
  await iam.createGroup({ GroupName: 'team' });
  await iam.putGroupPolicy({ GroupName: 'team', PolicyName: 'list', PolicyDocument: formatPolicy(['s3:ListBucket']) });
  return iam;
}

async function createUser(
  iam: IAM,
  UserName: string,
  actions?: readonly string[],
): Promise<{ readonly accessKeyId: string; readonly secretAccessKey: string }> {
  await iam.createUser({ UserName });
  await iam.putUserPolicy({ UserName, PolicyName: 'own', PolicyDocument: formatPolicy(actions) });
  const { AccessKey: key } = await iam.createAccessKey({ UserName });
  return { accessKeyId: String(key?.AccessKeyId), secretAccessKey: String(key?.SecretAccessKey) };
}

async function relay(proxy: AwsProxy, request: IncomingMessage, target: string): Promise<AwsResponse | undefined> {
  const body = await text(request);
  const call = Object.fromEntries(new URLSearchParams(body));
  proxy.calls.push(call);
  const forward = async (): Promise<AwsResponse> => {
    // The signature covers the Host header, which `fetch` would replace.
    const sent = sendRequest(target, { method: 'POST', headers: request.headers, agent: false }).end(body);
    const [response]: IncomingMessage[] = await once(sent, 'response');
    return { status: response?.statusCode ?? 0, body: response === undefined ? '' : await text(response) };
  };
  return await (proxy.intercept?.(call, forward) ?? forward());
}
