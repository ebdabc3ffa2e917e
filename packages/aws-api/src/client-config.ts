import type { __Client as Client, __MetadataBearer as MetadataBearer } from '@aws-sdk/client-kms';
import { LockstepError } from '@lockstep/contract/errors';

/** Maximum ampersands in a response. The SDK's parser takes 2 µs for each one. AWS percent-encodes policies. */
const entityReferencesMax = 10_000;

/** The options that all clients of the SDK have in common. */
interface ClientConfig {
  readonly region?: string;
  readonly endpoint?: string;
  readonly credentials?: { accessKeyId: string; secretAccessKey: string; sessionToken?: string };
}

type Setting = 'region' | 'endpoint' | 'accessKeyId' | 'secretAccessKey' | 'sessionToken';

/**
 * Returns a client's options. The SDK takes undefined settings from the environment, a profile or the machine's role.
 */
export function buildClientConfig(settings: { readonly [name in Setting]?: string | undefined }): ClientConfig {
  const { region, endpoint, accessKeyId, secretAccessKey, sessionToken } = settings;
  return {
    ...(region === undefined ? {} : { region }),
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(accessKeyId === undefined || secretAccessKey === undefined
      ? {}
      : { credentials: { accessKeyId, secretAccessKey, ...(sessionToken === undefined ? {} : { sessionToken }) } }),
  };
}

/**
 * Bounds the responses of a client that uses the SDK's own transport. A call fails with `unavailable` as soon as its
 * response exceeds `bytesMax`. The object that S3's GetObject returns is exempt, because the caller reads it as a
 * stream.
 */
export function limitResponses<Input extends object, Output extends MetadataBearer>(
  client: Pick<Client<unknown, Input, Output, never>, 'middlewareStack'>,
  bytesMax: number,
): void {
  client.middlewareStack.add(
    (next, { commandName }) =>
      async (args) => {
        const result = await next(args);
        const response: { readonly statusCode: number; body: AsyncIterable<Uint8Array> } = Object(result.response);
        if (commandName === 'GetObjectCommand' && response.statusCode < 300) return result;
        Object.assign(response, { body: replaceExpensiveXml(await readBody(response.body, bytesMax)) });
        return result;
      },
    // The last middleware is the first to see the response.
    { step: 'deserialize', priority: 'low' },
  );
}

/**
 * Returns the body, or a substitute that fails to parse, so that the status still decides on a retry. AWS sends no
 * document type declaration. For each one, the SDK's parser converts the whole response to lower case, which can block
 * the event loop for a minute.
 */
export function replaceExpensiveXml(body: Buffer): Uint8Array {
  const text = body.toString('latin1');
  const isExpensive = /<!doctype/i.test(text) || text.split('&').length - 1 > entityReferencesMax;
  return new Uint8Array(isExpensive ? Buffer.from('malformed') : body);
}

async function readBody(body: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw new LockstepError('unavailable', `the response has more than ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
