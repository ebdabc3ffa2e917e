/** Size of the buffer for an attribute, signature or ciphertext. It holds a 16384-bit RSA value. */
export const outputBytesMax = 2048;
