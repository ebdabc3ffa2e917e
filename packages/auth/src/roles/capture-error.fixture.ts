import { LockstepError } from '@lockstep/contract/errors';

/** Awaits a request and returns its error as text, such as `invalid-input: missing role_id`. */
export async function captureError(request: Promise<unknown>): Promise<string> {
  const thrown = await request.then(
    () => undefined,
    (error: unknown) => error,
  );
  return thrown instanceof LockstepError ? `${thrown.code}: ${thrown.message}` : `no refusal: ${String(thrown)}`;
}
