// The entry point of the child process. Its only argument is the path of the library.
import { type ChildRequest, type ChildResponse, Pkcs11Error, type TokenOperations } from '../protocol.ts';
import { type Cryptoki, loadCryptoki } from './cryptoki.ts';
import { createOperations } from './operations.ts';
import { LoginRequiredError, TokenSession } from './token-session.ts';

serve(process.argv[2] ?? '');

function serve(path: string): void {
  // A request after a failed load tries again, because an operator may have installed the library.
  let loaded: { readonly cryptoki: Cryptoki; readonly session: TokenSession } | undefined;
  const respond = async ({ token, pin, mayLogIn, operation, argument }: ChildRequest): Promise<ChildResponse> => {
    try {
      const cryptoki = loaded?.cryptoki ?? (await loadCryptoki(path));
      loaded ??= { cryptoki, session: new TokenSession(cryptoki) };
      const { session } = loaded;
      const login = { pin: Buffer.from(pin), mayLogIn };
      const open = (handle: bigint): TokenOperations =>
        createOperations(cryptoki, handle, (start) => session.startWithLogin(token, login, handle, start));
      // The cast is safe because `Pkcs11Libraries.call` relates the argument to the operation.
      const run = (handle: bigint): unknown => open(handle)[operation](argument as never);
      return { result: session.run(token, login, run) };
    } catch (error) {
      if (error instanceof LoginRequiredError) return { loginTo: error.tokenId };
      if (error instanceof Pkcs11Error) return { reason: error.reason, message: error.message };
      return { reason: 'unavailable', message: 'the library returned an invalid result' };
    } finally {
      loaded?.cryptoki.release();
    }
  };
  process.on('message', (request: ChildRequest) => {
    void respond(request).then((response) => process.send?.(response));
  });
  // A library's own threads or exit handlers must not keep the process alive.
  process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
}
