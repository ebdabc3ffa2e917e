import type { Socket } from 'node:net';
import { connect, createSecureContext, type SecureContext } from 'node:tls';
import { CallCredentials, ChannelCredentials } from '@grpc/grpc-js';
import { getPresentedKeyPin } from './peer-pin.ts';

/** This node's TLS key and certificate. Peers check the hash of the public key and ignore the issuer. */
export interface PeerTls {
  readonly certPem: string;
  readonly keyPem: string;
}

/**
 * TLS server name (SNI) for peer connections. It is not verified, because peers are identified by their public keys.
 */
export const peerServerName = 'lockstep-peer';

export function createPeerTlsContext(tls: PeerTls): SecureContext {
  return createSecureContext({ cert: tls.certPem, key: tls.keyPem, minVersion: 'TLSv1.3' });
}

/**
 * TLS 1.3 channel credentials that check the hash of the server's public key before sending data. The built-in grpc-js
 * credentials cannot do that without first validating the certificate against a CA.
 */
export class PinnedCredentials extends ChannelCredentials {
  readonly #context: SecureContext;
  readonly #isKnown: (pin: string) => boolean;
  readonly #refusal: string;

  constructor(options: {
    readonly context: SecureContext;
    readonly isKnown: (pin: string) => boolean;
    /** Error message to use if the server presents an unexpected key. */
    readonly refusal: string;
  }) {
    super();
    this.#context = options.context;
    this.#isKnown = options.isKnown;
    this.#refusal = options.refusal;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(): ReturnType<ChannelCredentials['_createSecureConnector']> {
    return {
      connect: (socket) => this.#connect(socket),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => undefined,
    };
  }

  #connect(socket: Socket): Promise<{ readonly socket: Socket; readonly secure: boolean }> {
    return new Promise((resolve, reject) => {
      const secured = connect({
        socket,
        secureContext: this.#context,
        servername: peerServerName,
        ALPNProtocols: ['h2'],
        rejectUnauthorized: false,
      });
      secured.once('secureConnect', () => {
        const pin = getPresentedKeyPin(secured.getPeerCertificate().raw);
        if (pin !== undefined && this.#isKnown(pin)) return resolve({ socket: secured, secure: true });
        secured.destroy();
        return reject(new Error(this.#refusal));
      });
      secured.on('error', reject);
    });
  }
}
