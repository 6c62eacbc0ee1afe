import { AnyEnvelope } from '../../core/kernel/envelope.ts';

/** An envelope that the compiler accepts as any kind, because tests send incomplete and malformed bodies on purpose. */
export interface TestEnvelope extends AnyEnvelope {
  kind: Unchecked;
  body: Unchecked;
}

// oxlint-disable-next-line typescript/no-explicit-any
type Unchecked = any;

/** Creates an envelope. Later arguments override earlier ones. */
export function testEnvelope(...fields: Partial<AnyEnvelope>[]): TestEnvelope {
  return Object.assign(new AnyEnvelope(), ...fields);
}
