<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>MicroCeph Mesh</short>
  <description>Discovery, the cluster mesh, Ceph's daemons, and VRRP for the virtual IP.</description>
  <port protocol="udp" port="5353"/>
  <port protocol="tcp" port="3300"/>
  <port protocol="tcp" port="6789"/>
  <port protocol="tcp" port="6800-7568"/>
  <port protocol="tcp" port="7443-7445"/>
  <protocol value="vrrp"/>
</service>
