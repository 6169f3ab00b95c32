// Lab files of `.ci/run`, with the cases that they declare with `longTest`.
import "../lab/admission.test.ts";
import "../lab/shares.test.ts";
