import type { Client } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { isTransientFailure, requireText } from '@lockstep/client/rotation/responses';
import { Secret } from '@lockstep/contract/secret';
import type { LoginMethod, ReadCredential } from './login-methods.ts';

type Requester = Pick<Client, 'request'>;

/** Returns a login that unwraps its secret ID, if that is wrapped. Each wrapping token is unwrapped once. */
export function addUnwrapping(client: Requester, login: LoginMethod): LoginMethod {
  if (login.method !== 'approle' || login.secretId === undefined || login.wrappingPath === undefined) return login;
  const { secretId: readToken, wrappingPath } = login;
  let last: { readonly token: Secret; readonly secretId: Secret } | undefined;
  const secretId: ReadCredential = async () => {
    let token: Secret;
    try {
      token = Secret.fromText(await readToken());
    } catch (error) {
      // A used wrapping token is worthless, so its file is often deleted.
      if (last === undefined) throw error;
      ({ token } = last);
    }
    if (last?.token.equals(token) !== true) last = { token, secretId: await unwrap(client, token, wrappingPath) };
    return last.secretId.revealText();
  };
  return { ...login, secretId, wrappingPath: undefined };
}

/** Checks the creation path first, because whoever intercepts a secret ID can wrap it again at `sys/wrapping/wrap`. */
async function unwrap(client: Requester, wrappingToken: Secret, expectedPath: string): Promise<Secret> {
  const token = wrappingToken.revealText();
  const send = async (...request: Parameters<Requester['request']>) => {
    const outcome = await client.request(...request);
    if (outcome.kind === 'applied') return outcome.data;
    const hint = isTransientFailure(outcome)
      ? ''
      : '; if it has not expired and was not used here, someone else has the secret ID; supply a new one';
    throw new RequestError({ ...outcome, message: `cannot unwrap the secret ID: ${outcome.message}${hint}` });
  };
  const { creation_path: path } = await send('write', 'sys/wrapping/lookup', { token });
  if (path !== expectedPath)
    throw new RequestError({
      kind: 'refused',
      code: 'invalid-input',
      message: `the wrapping token was created at ${JSON.stringify(path)}, not at "${expectedPath}"; someone may have replaced it`,
    });
  return Secret.fromText(requireText(await send('write', 'sys/wrapping/unwrap', {}, { token }), 'secret_id'));
}
