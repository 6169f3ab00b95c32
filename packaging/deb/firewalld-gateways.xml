<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>MicroCeph Mesh gateways</short>
  <description>S3, NFS, Ceph's dashboard and Prometheus metrics on their default ports.</description>
  <port protocol="tcp" port="80"/>
  <port protocol="tcp" port="443"/>
  <port protocol="tcp" port="2049"/>
  <port protocol="tcp" port="8443-8444"/>
  <port protocol="tcp" port="9283-9284"/>
</service>
